import{a,b,c}from"./chunk-SD4PJGLJ.js";import"./chunk-HEMGIX2I.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
