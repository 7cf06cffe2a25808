import{a,b,c}from"./chunk-3V6L36QP.js";import"./chunk-X5PR2HQX.js";import"./chunk-E2DWLJXH.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
