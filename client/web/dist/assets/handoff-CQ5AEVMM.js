import{a,b,c}from"./chunk-6YXSLPTJ.js";import"./chunk-ORHXZBZZ.js";import"./chunk-FYMXTFCM.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
