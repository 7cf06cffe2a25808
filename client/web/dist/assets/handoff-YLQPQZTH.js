import{a,b,c}from"./chunk-L7MPZMYR.js";import"./chunk-MR7EVYCI.js";import"./chunk-43ZOUM43.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
