import{a,b}from"./chunk-REVLW45K.js";import"./chunk-LBSBSTHJ.js";export{a as CatchUpBar,b as Earlier};
