import{a,b,c}from"./chunk-D3SYBHZR.js";import"./chunk-ZKWLALVM.js";import"./chunk-5YHDPSAJ.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
