import{a,b}from"./chunk-POKJAG2T.js";import"./chunk-RINY3WI4.js";export{a as CatchUpBar,b as Earlier};
