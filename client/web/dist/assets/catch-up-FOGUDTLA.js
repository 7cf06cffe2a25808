import{a,b}from"./chunk-SPZZMWI4.js";import"./chunk-CDUUE3VP.js";export{a as CatchUpBar,b as Earlier};
