import{a,b}from"./chunk-4XL6UHUJ.js";import"./chunk-GEALIBKQ.js";export{a as CatchUpBar,b as Earlier};
