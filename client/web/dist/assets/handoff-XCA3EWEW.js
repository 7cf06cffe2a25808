import{a,b,c}from"./chunk-SZJPIHSO.js";import"./chunk-OZT35QGJ.js";import"./chunk-LWYM2VBV.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
