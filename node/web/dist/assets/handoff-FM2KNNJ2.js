import{a,b,c}from"./chunk-S5KNIDOA.js";import"./chunk-KCHCPCUI.js";import"./chunk-IDNEIR6P.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
