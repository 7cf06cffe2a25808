import{a,b,c}from"./chunk-GDL7JP4Y.js";import"./chunk-KCHCPCUI.js";import"./chunk-YQZJV3KV.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
