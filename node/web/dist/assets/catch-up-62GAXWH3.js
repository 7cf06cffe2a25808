import{a,b}from"./chunk-7LPT3SBS.js";import"./chunk-ZIOM5IH5.js";export{a as CatchUpBar,b as Earlier};
