import{a,b,c}from"./chunk-MVWHIIEC.js";import"./chunk-KCHCPCUI.js";import"./chunk-GPK3QH3Z.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
