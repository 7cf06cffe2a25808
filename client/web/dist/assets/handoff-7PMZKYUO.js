import{a,b,c}from"./chunk-DN4MW2A5.js";import"./chunk-KCHCPCUI.js";import"./chunk-CDUUE3VP.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
