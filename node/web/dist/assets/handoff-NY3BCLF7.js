import{a,b,c}from"./chunk-ONYWHBXT.js";import"./chunk-KCHCPCUI.js";import"./chunk-UXOB5IOD.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
