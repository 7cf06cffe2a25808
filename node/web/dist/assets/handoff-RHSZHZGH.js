import{a,b,c}from"./chunk-VRE7XKRN.js";import"./chunk-KCHCPCUI.js";import"./chunk-YIV7BVCE.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
