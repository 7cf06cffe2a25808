import{a,b,c}from"./chunk-7H37GVBZ.js";import"./chunk-VKSAAKKI.js";import"./chunk-CGSIM7MQ.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
