import{a,b,c}from"./chunk-5CICPOOT.js";import"./chunk-J4OTBLLG.js";import"./chunk-LBSBSTHJ.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
