import{a,b}from"./chunk-6BEJ4KJL.js";import"./chunk-3J4M5RXP.js";export{a as CatchUpBar,b as Earlier};
