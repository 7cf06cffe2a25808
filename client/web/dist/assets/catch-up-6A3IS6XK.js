import{a,b}from"./chunk-LBDNN343.js";import"./chunk-AEUF6UY2.js";export{a as CatchUpBar,b as Earlier};
