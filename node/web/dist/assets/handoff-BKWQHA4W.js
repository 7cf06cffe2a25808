import{a,b,c}from"./chunk-JGFJ6YWT.js";import"./chunk-KCHCPCUI.js";import"./chunk-M5N7LDHX.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
