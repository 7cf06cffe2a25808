import{a,b}from"./chunk-HNZIAZ3Q.js";import"./chunk-M5N7LDHX.js";export{a as CatchUpBar,b as Earlier};
