import{a,b,c}from"./chunk-BR6BT3W4.js";import"./chunk-KCHCPCUI.js";import"./chunk-YVUOS2GG.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
