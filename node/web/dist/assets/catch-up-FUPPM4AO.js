import{a,b}from"./chunk-BEGU4UEB.js";import"./chunk-2C3JAG64.js";export{a as CatchUpBar,b as Earlier};
