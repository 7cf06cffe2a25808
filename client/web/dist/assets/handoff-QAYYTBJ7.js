import{a,b,c}from"./chunk-2TDBDSRZ.js";import"./chunk-X5PR2HQX.js";import"./chunk-KFI22FOS.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
