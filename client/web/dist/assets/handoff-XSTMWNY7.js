import{a,b,c}from"./chunk-LIXBSIM5.js";import"./chunk-VKHE7WGN.js";import"./chunk-G3L2ILTE.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
