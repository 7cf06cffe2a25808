import{a,b,c}from"./chunk-MPUFRKMO.js";import"./chunk-KCHCPCUI.js";import"./chunk-DO2LPQBM.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
