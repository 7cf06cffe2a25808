import{a,b,c}from"./chunk-WMM6DPJN.js";import"./chunk-KCHCPCUI.js";import"./chunk-XVI4NBYF.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
