import{a,b}from"./chunk-PPJ2X3SW.js";import"./chunk-4LGVNLRJ.js";export{a as CatchUpBar,b as Earlier};
