import{a,b}from"./chunk-HH6UKDX4.js";import"./chunk-DJ7IKV6X.js";export{a as CatchUpBar,b as Earlier};
