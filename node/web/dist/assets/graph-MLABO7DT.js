import{g as a,h as b}from"./chunk-ALNZUFFS.js";import"./chunk-EFLX6REC.js";export{b as Graph,a as pollMs};
