import{a,b,c}from"./chunk-IDERIDM7.js";import"./chunk-KCHCPCUI.js";import"./chunk-ZIOM5IH5.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
