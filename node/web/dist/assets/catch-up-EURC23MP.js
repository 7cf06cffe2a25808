import{a,b}from"./chunk-J7VKUBZ7.js";import"./chunk-LKEKGI62.js";export{a as CatchUpBar,b as Earlier};
