import{a,b}from"./chunk-Y32B3QFJ.js";import"./chunk-7N777RS2.js";export{a as CatchUpBar,b as Earlier};
