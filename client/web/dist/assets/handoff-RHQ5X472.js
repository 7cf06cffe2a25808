import{a,b,c}from"./chunk-VWOOPEUK.js";import"./chunk-X5PR2HQX.js";import"./chunk-Z3WYXFVV.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
