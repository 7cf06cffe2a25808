import{a,b,c}from"./chunk-WLDH52BN.js";import"./chunk-KCHCPCUI.js";import"./chunk-HEMGIX2I.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
