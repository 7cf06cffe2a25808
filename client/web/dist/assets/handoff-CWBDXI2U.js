import{a,b,c}from"./chunk-4MPO4MK4.js";import"./chunk-OVQ6WNLU.js";import"./chunk-4LGVNLRJ.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
