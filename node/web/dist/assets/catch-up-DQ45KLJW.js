import{a,b}from"./chunk-VLZOEI4Y.js";import"./chunk-3XZGDBFO.js";export{a as CatchUpBar,b as Earlier};
