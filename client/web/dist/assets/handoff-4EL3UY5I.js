import{a,b,c}from"./chunk-O7GR5LTV.js";import"./chunk-X5PR2HQX.js";import"./chunk-XO5WV4JS.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
