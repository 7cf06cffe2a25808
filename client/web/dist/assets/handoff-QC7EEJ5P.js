import{a,b,c}from"./chunk-XS4K56OY.js";import"./chunk-VNAJ3DAP.js";import"./chunk-O3EFNLNY.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
