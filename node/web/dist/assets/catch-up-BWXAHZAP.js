import{a,b}from"./chunk-DFZ7MKSY.js";import"./chunk-SQDEAAU6.js";export{a as CatchUpBar,b as Earlier};
