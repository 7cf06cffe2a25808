import{a,b,c}from"./chunk-BJ3KXDRJ.js";import"./chunk-KCHCPCUI.js";import"./chunk-AA7COU4R.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
