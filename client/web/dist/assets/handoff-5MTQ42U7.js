import{a,b,c}from"./chunk-WPSR4L46.js";import"./chunk-ZFN5IOPE.js";import"./chunk-M5OL7WW6.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
