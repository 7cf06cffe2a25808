import{a,b}from"./chunk-BEJCL2QY.js";import"./chunk-E2MHL74Z.js";export{a as CatchUpBar,b as Earlier};
