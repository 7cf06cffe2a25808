import{a,b}from"./chunk-WJMU6G6U.js";import"./chunk-EFLX6REC.js";export{a as CatchUpBar,b as Earlier};
