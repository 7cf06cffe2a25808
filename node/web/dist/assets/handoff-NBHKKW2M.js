import{a,b,c}from"./chunk-HOUO5V6H.js";import"./chunk-KCHCPCUI.js";import"./chunk-W5YQQQL4.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
