import{a,b,c}from"./chunk-DPB5RHF3.js";import"./chunk-KCHCPCUI.js";import"./chunk-CGKZP5AJ.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
