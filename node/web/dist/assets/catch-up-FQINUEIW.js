import{a,b}from"./chunk-P6WS224C.js";import"./chunk-SEXN4XWN.js";export{a as CatchUpBar,b as Earlier};
