import{a,b,c}from"./chunk-XXJPA6JB.js";import"./chunk-72WZEWTJ.js";import"./chunk-S4TB25FV.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
