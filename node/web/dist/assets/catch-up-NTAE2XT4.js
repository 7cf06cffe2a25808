import{a,b}from"./chunk-J6RBKNTY.js";import"./chunk-N22HO5NP.js";export{a as CatchUpBar,b as Earlier};
