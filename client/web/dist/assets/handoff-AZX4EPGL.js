import{a,b,c}from"./chunk-GRTXVEMN.js";import"./chunk-75AMNGFS.js";import"./chunk-RBW4NOWH.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
