import{a,b}from"./chunk-3FXQ6HB5.js";import"./chunk-Z7LO4WRR.js";export{a as CatchUpBar,b as Earlier};
