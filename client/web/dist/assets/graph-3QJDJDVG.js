import{g as a,h as b}from"./chunk-3OOEFK5E.js";import"./chunk-RFFSZG7S.js";export{b as Graph,a as pollMs};
