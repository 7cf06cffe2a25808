import{a,b,c}from"./chunk-G3Z2GS3Q.js";import"./chunk-KCHCPCUI.js";import"./chunk-7N777RS2.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
