import{a,b,c}from"./chunk-Z5GG5K72.js";import"./chunk-KCHCPCUI.js";import"./chunk-N22HO5NP.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
