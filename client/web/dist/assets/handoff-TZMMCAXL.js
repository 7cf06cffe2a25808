import{a,b,c}from"./chunk-OYEZ2Q42.js";import"./chunk-X5PR2HQX.js";import"./chunk-RINY3WI4.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
