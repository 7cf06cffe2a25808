import{a,b}from"./chunk-N2HZZCT4.js";import"./chunk-CGSIM7MQ.js";export{a as CatchUpBar,b as Earlier};
