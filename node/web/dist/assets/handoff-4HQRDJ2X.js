import{a,b,c}from"./chunk-N32CDCML.js";import"./chunk-KCHCPCUI.js";import"./chunk-AXI4I5HF.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
