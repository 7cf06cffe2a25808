import{a,b,c}from"./chunk-AN5WDUZS.js";import"./chunk-KCHCPCUI.js";import"./chunk-VF7GSH6S.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
