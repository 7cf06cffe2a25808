import{a,b,c}from"./chunk-KPJWSAN6.js";import"./chunk-KCHCPCUI.js";import"./chunk-U42HVZ4N.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
