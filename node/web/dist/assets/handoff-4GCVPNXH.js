import{a,b,c}from"./chunk-FW35AKYY.js";import"./chunk-KCHCPCUI.js";import"./chunk-OMGD4TSU.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
