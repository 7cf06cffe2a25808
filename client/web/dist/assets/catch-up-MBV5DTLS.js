import{a,b}from"./chunk-5EBFOPIG.js";import"./chunk-S4TB25FV.js";export{a as CatchUpBar,b as Earlier};
