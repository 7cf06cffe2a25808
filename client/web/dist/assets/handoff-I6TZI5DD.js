import{a,b,c}from"./chunk-DVXHV7VC.js";import"./chunk-2E2PIM2M.js";import"./chunk-YOWDQRZQ.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
