import{a,b,c}from"./chunk-AWS3NGVZ.js";import"./chunk-KCHCPCUI.js";import"./chunk-3XZGDBFO.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
