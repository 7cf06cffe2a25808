import{a,b,c}from"./chunk-BD6X2PSH.js";import"./chunk-X5PR2HQX.js";import"./chunk-AEUF6UY2.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
