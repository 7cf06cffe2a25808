import{a,b,c}from"./chunk-2RO3UERP.js";import"./chunk-KCHCPCUI.js";import"./chunk-THGPBU4T.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
