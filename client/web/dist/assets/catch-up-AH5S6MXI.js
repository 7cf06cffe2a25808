import{a,b}from"./chunk-UJXIXEYR.js";import"./chunk-XO5WV4JS.js";export{a as CatchUpBar,b as Earlier};
